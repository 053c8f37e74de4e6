# A web site or a web application, which people visit with browsers.
# Advised for: *.css *.js *.html *.php *.woff2 *.ico *.png *.jpg *.svg *.webp

# The origin gets the visitor's scheme and address, and judges links and forms from other sites. A form leaves
# the entry of its page for an outage, in which visitors who are logged in get that entry too.
website: true
# Most applications call even their public pages private. What a stranger gets is public, so it is kept for an outage.
fetch_as_stranger: true
# Applications write the host into their links, and compare it with the Origin of a form.
preserve_host: true
# Visitors share an entry although their languages differ, unless Vary names the header.
forward: ["*"]
# With TLS, a browser needs one connection, and event streams do not use up its six.
http2: true
# nginx waits as long, for the origin and for a visitor on a bad network.
timeout: 60s
# Uploads stream through, so the origin sets their limit.
max_upload: 1TiB
# Scripts and CDNs set these for themselves, so the origin makes no page for them. It may for those of consent.
ignore_cookies: [
  # Google's analytics and advertising
  _ga, _ga_*, _gid, _gat, _gat_*, _gac_*, _gcl_*, __utm*, __gads, __gpi, __eoi,
  # Meta, Microsoft, TikTok, Pinterest, Reddit and Yandex
  _fbp, _fbc, _uetsid, _uetvid, _clck, _clsk, _ttp, _tt_enable_cookie, _pin_unauth, _rdt_uuid, _ym_*,
  # Matomo, Hotjar, Segment, Amplitude, Mixpanel, PostHog, HubSpot, Adobe, Datadog and Sourcebuster
  _pk_*, _hj*, ajs_*, AMP_*, mp_*_mixpanel, ph_*_posthog, __hstc, __hssc, __hssrc, hubspotutk, AMCV_*, AMCVS_*, s_cc, s_sq, _dd_s, sbjs_*,
  # Cloudflare
  __cf_bm, _cfuvid, cf_clearance,
]
