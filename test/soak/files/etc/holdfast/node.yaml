deadman: {backend: lab, device: /mnt/outside/watchdog}
