"""An ordinary application of Django REST framework, in which each user reads their own notes.

The arguments are its address, the start of each token, and the users."""
import sys

import django
from django.conf import settings
from django.core.management import call_command

address, token_prefix, *users = sys.argv[1:]
settings.configure(
    SECRET_KEY="of a test", ALLOWED_HOSTS=["127.0.0.1"], ROOT_URLCONF=__name__,
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "notes.db", "OPTIONS": {"init_command": "PRAGMA synchronous=OFF"}}},
    INSTALLED_APPS=["django.contrib.contenttypes", "django.contrib.auth", "django.contrib.sessions", "rest_framework", "rest_framework.authtoken"],
    MIDDLEWARE=["django.middleware.security.SecurityMiddleware", "django.contrib.sessions.middleware.SessionMiddleware",
                "django.middleware.http.ConditionalGetMiddleware", "django.middleware.common.CommonMiddleware",
                "django.contrib.auth.middleware.AuthenticationMiddleware"],
    REST_FRAMEWORK={
        "DEFAULT_AUTHENTICATION_CLASSES": ["rest_framework.authentication.TokenAuthentication", "rest_framework.authentication.SessionAuthentication"],
        "DEFAULT_PERMISSION_CLASSES": ["rest_framework.permissions.IsAuthenticated"],
        "DEFAULT_PAGINATION_CLASS": "rest_framework.pagination.PageNumberPagination", "PAGE_SIZE": 1,
    },
)
django.setup()

from django.contrib.auth.models import User
from django.db import connection, models
from django.http import HttpResponse
from django.urls import include, path
from rest_framework import routers, serializers, throttling, viewsets
from rest_framework.authtoken.models import Token


def mark(request, name):
    return f"[{request.user}:{name}:{request.headers['Trial-Version']}]"


class Quota(throttling.BaseThrottle):
    def allow_request(self, request, view):
        return request.headers["Trial-Spent"] != "true"

    def wait(self):
        return 3


class Note(models.Model):
    owner = models.ForeignKey(User, models.CASCADE)
    name = models.TextField()

    class Meta:
        app_label, ordering = "notes", ["name"]


class NoteSerializer(serializers.HyperlinkedModelSerializer):
    text = serializers.SerializerMethodField()

    def get_text(self, note):
        return mark(self.context["request"], note.name)

    class Meta:
        model, fields = Note, ["url", "text"]


class Notes(viewsets.ReadOnlyModelViewSet):
    serializer_class, throttle_classes = NoteSerializer, [Quota]

    def get_queryset(self):
        return Note.objects.filter(owner=self.request.user)


class Root(routers.APIRootView):
    throttle_classes = [Quota]

    def get(self, request):
        response = super().get(request)
        response.data["text"] = mark(request, "root")
        return response


router = routers.DefaultRouter()
router.APIRootView = Root
router.register("notes", Notes, "note")
urlpatterns = [path("api/", include(router.urls)), path("ready", lambda request: HttpResponse())]

call_command("migrate", verbosity=0)
with connection.schema_editor() as editor:
    editor.create_model(Note)
for name in users:
    user = User.objects.create(username=name)
    Token.objects.create(user=user, key=token_prefix + name)
    Note.objects.bulk_create(Note(owner=user, name=f"note-{i}") for i in (1, 2, 3))
call_command("runserver", address, use_reloader=False, skip_checks=True)
