"""An ordinary Django site with translated pages, logins and forms.

The arguments are its address, its host, and the seconds for which shared caches may keep a page."""
import sys

import django
from django.conf import settings
from django.core.management import call_command

address, host, ttl = sys.argv[1:]
TEMPLATES = {
    "base.html": """<!doctype html><link rel=stylesheet href=/static/site.1a2b.css><script src=/static/site.1a2b.js></script>
        <link rel=icon href="data:,"><a href=/post-1/>First</a> <a href=/post-2/>Second</a> <a href=/contact/>Contact</a>
        {% block main %}{% endblock %}""",
    "page.html": """{% extends "base.html" %}{% block main %}<h1>{{ title }}</h1>{{ comments|join:" " }} <p>{{ mark }}</p>{% endblock %}""",
    "form.html": """{% extends "base.html" %}{% block main %}<form method=post>{% csrf_token %}{{ form }}<button>Send</button></form>{% endblock %}""",
}
settings.configure(
    SECRET_KEY="of a test", ALLOWED_HOSTS=[host, "127.0.0.1"], ROOT_URLCONF=__name__, LOGIN_URL="/login/", LOGIN_REDIRECT_URL="/",
    SECURE_PROXY_SSL_HEADER=("HTTP_X_FORWARDED_PROTO", "https"), PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db", "OPTIONS": {"init_command": "PRAGMA synchronous=OFF", "timeout": 60}}},
    INSTALLED_APPS=["django.contrib.contenttypes", "django.contrib.auth", "django.contrib.sessions"],
    MIDDLEWARE=["django.middleware.security.SecurityMiddleware", "django.contrib.sessions.middleware.SessionMiddleware",
                "django.middleware.locale.LocaleMiddleware", "django.middleware.http.ConditionalGetMiddleware",
                "django.middleware.common.CommonMiddleware", "django.middleware.csrf.CsrfViewMiddleware",
                "django.contrib.auth.middleware.AuthenticationMiddleware"],
    TEMPLATES=[{"BACKEND": "django.template.backends.django.DjangoTemplates", "OPTIONS": {"loaders": [("django.template.loaders.locmem.Loader", TEMPLATES)]}}],
)
django.setup()

from django import forms
from django.contrib.auth.decorators import login_required
from django.contrib.auth.models import User
from django.contrib.auth.views import LoginView
from django.http import HttpResponse
from django.shortcuts import redirect, render
from django.urls import path, re_path
from django.views.decorators.cache import cache_control
from django.views.decorators.csrf import csrf_exempt

titles, comments = {}, []


class TextForm(forms.Form):
    text = forms.CharField()


# As many do, this view counts on Django's Vary: Cookie, and calls a user's page public too.
@cache_control(public=True, max_age=0, s_maxage=int(ttl))
def page(request, name="home"):
    mark = f"[{request.user.username or 'anybody'}:{name}@{request.LANGUAGE_CODE}:{request.headers['Trial-Version']}]"
    return render(request, "page.html", {"title": titles.get(name, name), "comments": comments, "mark": mark})


def form_view(save):
    def view(request):
        if request.method != "POST":
            return render(request, "form.html", {"form": TextForm()})
        save(request.POST["text"])
        return redirect("/post-1/")
    return view


@cache_control(public=True, max_age=31536000, immutable=True)
def static(request, kind):
    return HttpResponse("/* nothing */", content_type={"css": "text/css", "js": "text/javascript"}[kind])


urlpatterns = [
    path("", page), re_path(r"^(?P<name>post-\d)/$", page), path("static/site.1a2b.<kind>", static),
    path("login/", LoginView.as_view(template_name="form.html")), path("contact/", form_view(comments.append)),
    path("edit/", login_required(form_view(lambda text: titles.update({"post-1": text})))),
    path("paid/", csrf_exempt(lambda request: HttpResponse("Thank you"))), path("ready", lambda request: HttpResponse()),
]

call_command("migrate", verbosity=0)
for name in "alice", "bob":
    User.objects.create_user(name, password=name)
call_command("runserver", address, use_reloader=False)
