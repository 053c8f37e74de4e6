# This adds the users and pages of a job to the Gitea whose configuration is in the current folder.
user() { "$PROGRAM" admin user create --config "$PWD/app.ini" --email "$1@team.example" --password "$PASSWORD" --must-change-password=false --username "$@"; }
token=$(user alice --access-token | grep -oE '\b[0-9a-f]{40}\b')
user bob
post() { curl -fsS -o /dev/null -u "alice:$token" "http://$HOST/api/v1/$1" --json "$2"; }
post user/repos '{"name": "site", "description": "[page:home:1]"}'
# The links stand in the README, because those of a description open a new tab and send no Referer.
links=$(for page in site/wiki/Edited site/issues/1 site/issues/2 site/issues/3 private/issues/1; do echo "[more](http://$SITE/alice/$page)"; done | base64 -w0)
post repos/alice/site/contents/README.md "{\"content\": \"$links\"}"
post repos/alice/site/wiki/new "{\"title\": \"Edited\", \"content_base64\": \"$(echo '[page:edited:1]' | base64)\"}"
for name in rare deleted office; do post repos/alice/site/issues "{\"title\": \"A question\", \"body\": \"[page:$name:1]\"}"; done
post user/repos '{"name": "private", "private": true}'
post repos/alice/private/issues '{"title": "A secret", "body": "[page:private:1]"}'
