"""Takes an image's name apart."""

from dataclasses import dataclass

HUB = {"docker.io", "index.docker.io", "registry-1.docker.io"}


@dataclass(frozen=True)
class ImageName:
    """`[REGISTRY[:PORT]/]PATH[:TAG][@DIGEST]`. A part that is not written is empty."""

    # The registry and the path, as they are written.
    repository: str
    tag: str
    digest: str

    @classmethod
    def parse(cls, text: str) -> "ImageName":
        tagged, _, digest = text.partition("@")
        folder, slash, last = tagged.rpartition("/")
        base, _, tag = last.partition(":")
        return cls(folder + slash + base, tag, digest)

    @property
    def registry(self) -> str:
        first, slash, _ = self.repository.partition("/")
        return first if slash and ("." in first or ":" in first or first == "localhost") else "docker.io"

    @property
    def path(self) -> str:
        return self.repository.removeprefix(f"{self.registry}/")

    @property
    def base(self) -> str:
        """The last part of the path: `postgres`."""
        return self.repository.rpartition("/")[2]

    @property
    def tagged(self) -> str:
        """The name without its digest."""
        return f"{self.repository}:{self.tag}" if self.tag else self.repository

    @property
    def stored(self) -> str:
        """The name under which Docker pulls and keeps the image: a digest replaces the tag."""
        return f"{self.repository}@{self.digest}" if self.digest else f"{self.repository}:{self.tag or 'latest'}"

    @property
    def short(self) -> str:
        """The name for messages: `postgres:17`."""
        return self.tagged.rpartition("/")[2]

    @property
    def version(self) -> str:
        return self.tag or self.digest.rpartition(":")[2][:12] or "latest"
