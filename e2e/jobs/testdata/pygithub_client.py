"""Reads a repository and its issues with PyGithub, which refuses links to another host than its base URL's."""
import os
from pathlib import Path

from github import Auth, Github

# By default the client would sleep until a spent quota is reset.
github = Github(base_url=os.environ["URL"], auth=Auth.Token(os.environ["PASSWORD"]), retry=None, seconds_between_requests=0)
for _ in os.environ["PASSES"].split():
    repository = github.get_repo("team/demo")
    Path("got/repository").write_text(repository.description)
    for issue in repository.get_issues():
        Path(f"got/issue-{issue.number}").write_text(issue.title)
