"""Reads variables in all the forms that people give them. With -e NAME=VALUE each arrives as text."""

from __future__ import annotations

from collections.abc import Mapping

import yaml
from ansible.module_utils.common.validation import check_type_dict

from .node import Failed


def names(value: object) -> list[str]:
    """A list of whole names. Text in which "in" would find any part of a name must never get further."""
    if isinstance(value, Mapping):
        raise Failed(f"{dict(value)} must be a list")
    if isinstance(value, (list, tuple)):
        return [str(name).strip() for name in value]
    text = str(value or "").strip()
    if not text.startswith("["):
        return text.replace(",", " ").split()
    try:
        return names(yaml.load(text, Loader=yaml.BaseLoader))
    except yaml.YAMLError:
        raise Failed(f"{text} is not a list. Write [a, b] or a,b") from None


def pairs(value: object) -> dict[str, str]:
    return {str(key): str(item) for key, item in check_type_dict(value or {}).items()}
