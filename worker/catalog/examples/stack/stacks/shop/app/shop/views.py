import os
import uuid
from pathlib import Path

from django.conf import settings
from django.http import HttpRequest, HttpResponse, HttpResponseBadRequest
from django.shortcuts import render
from django.urls import path, re_path
from django.views.decorators.cache import never_cache
from django.views.decorators.http import require_POST

from .models import Order

ITEMS = ["tea", "coffee", "cocoa"]


@never_cache
def home(request: HttpRequest, order: Order | None = None) -> HttpResponse:
    context = {
        "items": ITEMS,
        "order": order,
        "count": Order.objects.count(),
        "reference": uuid.uuid4(),
        "release": settings.RELEASE,
        "node": settings.NODE,
    }
    return render(request, "home.html", context)


@require_POST
def place_order(request: HttpRequest, reference: str) -> HttpResponse:
    """The form brings its own reference, so sending it again after an error orders nothing twice."""
    item = request.POST.get("item")
    if item not in ITEMS:
        return HttpResponseBadRequest("The shop has no such item.\n")
    order, _ = Order.objects.get_or_create(reference=reference, defaults={"item": item})
    if settings.RECEIPTS:
        with Path(settings.RECEIPTS, order.reference).open("w") as receipt:
            print(order.reference, order.item, sep="\n", file=receipt, flush=True)
            os.fsync(receipt.fileno())
    return home(request, order)


def health(request: HttpRequest) -> HttpResponse:
    """Fails without the database, and before the migration."""
    Order.objects.first()
    return HttpResponse("ok\n")


urlpatterns = [
    path("", home),
    re_path(r"^orders/(?P<reference>[a-z0-9-]{1,64})$", place_order),
    path("health", health),
]
