<form method="post" action="/write"><input name="user" /></form>
