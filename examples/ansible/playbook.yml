# Patroni and pg_quorum on three Debian machines.  README.md says how to run it.
- name: A database that fails over
  hosts: patroni
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars:
    address: "{{ ansible_host }}"
    package_folder: "{{ playbook_dir }}/../../build/packages"
    packages: ["postgresql-{{ postgres_version }}-quorum", pg-quorum-common]
    member_options: >-
      --if-needed --name {{ inventory_hostname }} --address {{ address }}
      --client-url https://{{ address }}:2379
    others: >-
      {{ ansible_play_hosts | difference([inventory_hostname])
         | map('extract', hostvars, 'ansible_host') | join(',') }}
    create_options: "{{ member_options }} {{ '--others ' ~ others if others else '' }}"
    # The machines that have a member.  The others join through the first of them.
    members: "{{ ansible_play_hosts | intersect(groups.member_made | default([])) | sort }}"
    first: "{{ (members + ansible_play_hosts) | first }}"
    patroni_seconds: 180

  tasks:
    - name: Check the variables, and that no machine is left out
      ansible.builtin.assert:
        that:
          - ansible_play_hosts | length == groups.patroni | length
          - superuser_password is defined
          - replication_password is defined
          - restapi_password is defined
        quiet: true

    - name: Make the folder for Debian's settings
      ansible.builtin.file:
        path: /etc/postgresql-common/createcluster.d
        state: directory
        mode: "755"

    - name: Keep the port 5432 free for Patroni
      ansible.builtin.copy:
        dest: /etc/postgresql-common/createcluster.d/patroni.conf
        content: "create_main_cluster = false\n"
        mode: "644"

    - name: Fetch the lists of packages
      ansible.builtin.apt:
        update_cache: true
        cache_valid_time: 3600
      changed_when: false

    - name: Install PostgreSQL and Patroni
      ansible.builtin.apt:
        name: ["postgresql-{{ postgres_version }}", patroni, python3-etcd, python3-idna, xz-utils]

    - name: Copy the packages of pg_quorum
      ansible.builtin.copy:
        src: "{{ lookup('fileglob', package_folder ~ '/' ~ item ~ '_*.deb') }}"
        dest: /var/cache/{{ item }}.deb
        mode: "644"
      loop: "{{ packages }}"

    - name: Install them
      ansible.builtin.apt:
        deb: /var/cache/{{ item }}.deb
      loop: "{{ packages }}"

    # Any remains of a member yield a diagnosis.  No other error may pass for an empty machine.
    - name: Look for a member
      ansible.builtin.command: pg_quorum doctor --json --name {{ inventory_hostname }}
      register: doctor
      changed_when: false
      failed_when: not doctor.stdout and 'there is no member' not in doctor.stderr

    - name: Sort the machines by what they have
      ansible.builtin.group_by:
        key: >-
          member_{{ 'missing' if not doctor.stdout else
                    'begun' if 'interrupted' in findings else 'made' }}
      vars:
        diagnosis: "{{ doctor.stdout | default('{}', true) | from_json }}"
        findings: "{{ diagnosis.findings | default([]) | map(attribute='id') | list }}"
      changed_when: false

    # This takes up a volume that a reinstalled machine has kept, and fails if data is missing.
    - name: Start the members that exist
      ansible.builtin.command: pg_quorum start --if-needed --name {{ inventory_hostname }}
      when: inventory_hostname in members
      register: result
      changed_when: result.stdout_lines[-1:] == ['changed']

    - name: Move the members that are clusters of Debian into one folder
      ansible.builtin.command: pg_quorum convert --if-needed --name {{ inventory_hostname }}
      when: inventory_hostname in members
      register: result
      changed_when: result.stdout_lines[-1:] == ['changed']

    - name: Make a cluster, unless a machine has a member
      ansible.builtin.command: pg_quorum create {{ create_options }}
      when: inventory_hostname == first
      register: result
      changed_when: result.stdout_lines[-1:] == ['changed']

    - name: Remove the members of reinstalled machines
      ansible.builtin.command: pg_quorum replace --if-needed --yes {{ item }}
      loop: "{{ groups.member_missing | default([]) }}"
      when: inventory_hostname == first and members | length > 0
      register: result
      changed_when: result.stdout_lines[-1:] == ['changed']

    - name: Make a token
      ansible.builtin.command: pg_quorum token
      when: inventory_hostname == first and members | length < ansible_play_hosts | length
      register: token
      changed_when: true
      no_log: true

    # For a member that exists, this checks that it is in the cluster of the first.
    - name: Join the cluster
      ansible.builtin.command:
        cmd: pg_quorum join {{ member_options }} {{ hostvars[first].ansible_host }}
        stdin: "{{ hostvars[first].token.stdout | default('') }}"
      vars:
        ansible_no_target_syslog: true  # the arguments have the token
      when: inventory_hostname != first
      register: result
      changed_when: result.stdout_lines[-1:] == ['changed']

    - name: Restart the members after an upgrade
      ansible.builtin.command: pg_quorum restart --if-needed
      register: result
      changed_when: result.stdout_lines[-1:] == ['changed']

    - name: Switch authentication on
      ansible.builtin.command: pg_quorum auth --if-needed --yes on
      when: inventory_hostname == first
      register: result
      changed_when: result.stdout_lines[-1:] == ['changed']

    - name: Give Patroni its user and its certificate
      ansible.builtin.command: >-
        pg_quorum client --if-needed --yes patroni-{{ inventory_hostname }} --new-password
        --prefix /service/{{ scope | quote }}/ --out /etc/patroni/quorum --user postgres
      register: client
      changed_when: client.stdout_lines[-1:] == ['changed']
      no_log: true

    - name: Configure Patroni
      ansible.builtin.template:
        src: patroni.yml.j2
        dest: /etc/patroni/config.yml
        owner: postgres
        mode: "600"
      register: configuration
      diff: false

    - name: Start Patroni, or let it read its file again
      ansible.builtin.systemd:
        name: patroni
        enabled: true
        state: "{{ 'reloaded' if configuration.changed else 'started' }}"

    - name: Wait for the database of each machine
      ansible.builtin.uri:
        url: http://{{ address }}:8008/health
        use_proxy: false
      register: health
      until: health.status == 200
      retries: "{{ patroni_seconds | int // 3 }}"
      delay: 3
      ignore_errors: true

    - name: Wait for a primary
      ansible.builtin.uri:
        url: http://{{ address }}:8008/cluster
        use_proxy: false
      when: health is succeeded
      register: cluster
      until: >-
        cluster.json.members | default([]) | selectattr('role', '==', 'leader')
        | selectattr('state', '==', 'running') | list | length > 0
      retries: "{{ patroni_seconds | int // 3 }}"
      delay: 3
      ignore_errors: true

    - name: Explain a failure
      when: health is failed or cluster is failed
      block:
        - name: Look for a cluster of Debian on Patroni's port
          ansible.builtin.command: pg_lsclusters --no-header
          register: debian
          changed_when: false

        - name: Read the state and the log of Patroni
          ansible.builtin.command: systemctl status patroni --lines 20 --full
          register: unit
          changed_when: false
          failed_when: false

        - name: Fail with the cause
          ansible.builtin.fail:
            msg: "{{ [problem, rivals] | select | list + unit.stdout_lines }}"
          vars:
            problem: >-
              {{ 'Patroni has no primary.' if health is succeeded else
                 'Patroni runs no database here: ' ~ health.json.state | default(health.msg) }}
            rivals: >-
              {% for row in debian.stdout_lines | map('split') if row[2] == '5432' -%}
              Debian's cluster {{ row[1] }} has the port 5432.
              {%- endfor %}
