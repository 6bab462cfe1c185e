---
# Step 1 of the recipe "PostgreSQL with a standby", for Debian 12. Keep db_password in a vault.
- name: Make sure that one of the nodes keeps its database
  ansible.builtin.assert:
    that: holdfast_first_data.db in groups.nodes + groups.nodes | map('split', '.') | map('first') | list
    fail_msg: "holdfast_first_data names {{ holdfast_first_data.db }}, which is not in the inventory's group nodes"
    quiet: true

- name: Install PostgreSQL and its agent
  ansible.builtin.apt:
    name: [postgresql-15, resource-agents]

- name: Write its settings
  ansible.builtin.copy:
    dest: /etc/postgresql/15/main/conf.d/standby.conf
    mode: "0644"
    content: |
      listen_addresses = '*'
      wal_log_hints = on
      wal_keep_size = 1GB
      wal_sender_timeout = 3s
      wal_receiver_timeout = 5s
      wal_retrieve_retry_interval = 1s

- name: Let clients and the standby in
  ansible.builtin.blockinfile:
    path: /etc/postgresql/15/main/pg_hba.conf
    block: |
      host all all 10.78.1.0/24 scram-sha-256
      host replication all 10.78.1.0/24 scram-sha-256

- name: Give the standby its password
  ansible.builtin.copy:
    dest: /var/lib/postgresql/.pgpass
    owner: postgres
    mode: "0600"
    content: "10.78.1.100:5432:*:postgres:{{ db_password }}\n"
  no_log: true

# This happens once, and start.conf tells of it. Every node but that of holdfast_first_data puts its empty database aside.
- name: Hand the server over to the cluster
  ansible.builtin.shell:
    cmd: |
      set -e
      cd /
      sql=$(cat) # Ansible fails if the script ends before its input is written
      grep -qx manual /etc/postgresql/15/main/start.conf && exit
      [ ! -d /var/lib/postgresql/15/main ] || { systemctl start postgresql@15-main; printf '%s\n' "$sql" | runuser -u postgres -- psql -v ON_ERROR_STOP=1; }
      systemctl disable --now postgresql
      systemctl stop postgresql@15-main
      if {{ 'false' if holdfast_first_data.db in [inventory_hostname, inventory_hostname_short] else 'true' }} && [ -d /var/lib/postgresql/15/main ]; then
        mv -T /var/lib/postgresql/15/main /var/lib/postgresql/15/main.old
      fi
      echo manual >/etc/postgresql/15/main/start.conf
      systemctl daemon-reload
      echo handed over
    stdin: "alter user postgres password '{{ db_password }}'"
  register: handover
  changed_when: "'handed over' in handover.stdout"
  no_log: true
