"""Sentences with agreement in number: `etcd-1 restarts`, `etcd-1 and etcd-2 restart`."""

import re
from collections.abc import Iterable, Sequence, Sized

from etcd_component.advice.text import in_both
from etcd_component.model import Instance
from etcd_component.model.words import join_words


def agreeing(template: str, subjects: Sized) -> str:
    """The template with each `<singular|plural>` in the number of the subjects."""
    form = r"\2" if len(subjects) > 1 else r"\1"
    return in_both(lambda words: re.sub(r"<(.*?)\|(.*?)>", form, words), template)


def sentence(subjects: Sequence[str], template: str) -> str:
    """The subjects, followed by a predicate that agrees with them, such as `restart<s|>`."""
    return join_words(subjects) + " " + agreeing(template, subjects)


def located(instances: Iterable[Instance]) -> list[str]:
    """Each instance as a subject: `etcd-1 (10.0.0.1)`."""
    return [f"{instance.name} ({instance.node.address})" for instance in instances]
