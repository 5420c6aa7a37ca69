from django.core.management.base import BaseCommand
from rq import Worker

from ... import jobs


class Command(BaseCommand):
    help = "Processes the queue. On SIGTERM it finishes its current job."

    def handle(self, *_arguments: str, **_options: object) -> None:
        queue = jobs.queue()
        Worker([queue], connection=queue.connection).work()
