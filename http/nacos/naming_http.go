package nacos

import (
	"cmp"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// pollMillis is after how long a client of the HTTP API asks again. It is far shorter
// than in Nacos, because the node pushes nothing over UDP.
const pollMillis = 1000

// serviceOf returns the service that the parameters of a request name. The API v1 also
// takes the group as a part of the name.
func serviceOf(f url.Values) service {
	s := service{Namespace: f.Get("namespaceId"), GroupName: f.Get("groupName"), ServiceName: strings.TrimSpace(f.Get("serviceName"))}
	if group, name, found := strings.Cut(s.ServiceName, groupEnd); found {
		s.GroupName, s.ServiceName = group, name
	}
	return s
}

// instances returns the description of a service. clusters is the name of a parameter.
func (c *call) instances(f url.Values, clusters string, healthyOnly bool) (fields, error) {
	s := serviceOf(f)
	s.Clusters = strings.Trim(f.Get(clusters), ",")
	if err := s.check(); err != nil {
		return nil, err
	}
	hosts, err := c.lookup(s, healthyOnly)
	if err != nil {
		return nil, err
	}
	info := s.info(hosts)
	info["name"], info["cacheMillis"] = s.GroupName+groupEnd+s.ServiceName, pollMillis
	return info, nil
}

func (c *call) instancesV1(r *http.Request) (any, error) {
	return c.instances(r.Form, "clusters", strings.EqualFold(r.Form.Get("healthyOnly"), "true"))
}

func (c *call) instancesV2(r *http.Request) (any, error) {
	info, err := c.instances(r.Form, "clusterName", strings.EqualFold(r.Form.Get("healthyOnly"), "true"))
	return inData(info), err
}

// instancesV3 ignores healthyOnly, as Nacos does.
func (c *call) instancesV3(r *http.Request) (any, error) {
	info, err := c.instances(r.Form, "clusterName", false)
	return inData(info["hosts"]), err
}

// services returns a page of names in the given field.
func (c *call) services(f url.Values, field string) (fields, error) {
	number, badNumber := strconv.ParseInt(cmp.Or(f.Get("pageNo"), "1"), 10, 32)
	size, badSize := strconv.ParseInt(cmp.Or(f.Get("pageSize"), "20"), 10, 32)
	if badNumber != nil || badSize != nil {
		return nil, refuse(http.StatusBadRequest, "whole numbers as pageNo and pageSize expected")
	}
	return c.page(listQuery{f.Get("namespaceId"), f.Get("groupName"), f.Get("selector"), int32(number), int32(size)}, field)
}

func (c *call) servicesV1(r *http.Request) (any, error) { return c.services(r.Form, "doms") }

func (c *call) servicesV2(r *http.Request) (any, error) {
	page, err := c.services(r.Form, "services")
	return inData(page), err
}
