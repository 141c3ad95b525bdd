"""Helpers that find the coded parts of a `Message`, also in the manual steps of its remedy."""

from etcd_component.advice.codes import coded_parts
from etcd_component.advice.remedy import Manual, steps


def advice_of(*problems):
    """Return the parts of the remedies that have a code."""
    manual = (step for each in problems for step in steps(each.remedy) if isinstance(step, Manual))
    texts = (*(each.remedy for each in problems), *(step.words for step in manual))
    return [part for text in texts for part in coded_parts(text)]
