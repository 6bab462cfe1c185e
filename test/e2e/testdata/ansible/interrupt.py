"""Kills Ansible, with its workers and their ssh, after the first change that no earlier run was killed after."""

import os
import signal

from ansible.plugins.callback import CallbackBase


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "interrupt"

    def v2_runner_on_ok(self, result):
        step = f"{result._host.name}: {result._task.name}\n"
        with open("interrupted", "a+", encoding="utf-8") as earlier:
            earlier.seek(0)
            if not result.is_changed() or step in earlier.readlines():
                return
            earlier.write(step)
        os.killpg(0, signal.SIGKILL)
