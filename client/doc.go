// Package client talks to edgecache nodes. It looks services up, lists them
// and watches them. On the admin port it also invalidates, and reads the node's
// state. Begin with [New] and [Client.Lookup]. For values that a program needs
// very often, [OpenNear] keeps them in its own memory, and up to date.
//
// If a node refuses a request or cannot answer it, the error is a [*Problem].
// If that is because something does not exist, the error matches [ErrNotFound].
//
//	c, err := client.New(client.Options{Address: "10.0.0.1:7400,10.0.0.2:7400"})
//	…
//	web, err := c.Lookup(ctx, "web", client.Query{Zone: "eu-1a"})
//	switch {
//	case errors.Is(err, client.ErrNotFound):
//	case err != nil:
//	default:
//		for _, in := range web.Instances { … }
//	}
//
// A [Near] cache reads its own writes. It drops what it holds of a name that it has
// written, and discards the fetch under way. It also keeps the time of the write, and
// takes no answer that the registry gave before that.
package client
