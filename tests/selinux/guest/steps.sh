# shellcheck shell=sh
# The steps of cluster.sh: one node with Corosync and Pacemaker.
DB=/var/lib/muster-data/db RUN=/run/muster-postgresql/db PORT=5432

pairs() { # ID NAME=VALUE...
    id=$1; shift
    for pair; do echo "<nvpair id='$id-${pair%%=*}' name='${pair%%=*}' value='${pair#*=}'/>"; done
}
primitive() { # ID PROVIDER:TYPE OPERATIONS NAME=VALUE...
    echo "<primitive id='$1' class='ocf' provider='${2%:*}' type='${2#*:}'><operations>$3</operations>"
    id=$1; shift 3
    echo "<instance_attributes id='$id-instance'>$(pairs "$id" "$@")</instance_attributes></primitive>"
}
create() { cibadmin --create --scope resources --xml-text "$1"; }
set_meta() { crm_resource --resource "$1" --meta --set-parameter "$2" --parameter-value "$3"; }
set_option() { crm_resource --resource db --set-parameter "$1" --parameter-value "$2"; }
idle() { crm_resource --wait --timeout 1800; }
attribute() { attrd_updater --query --name "$1" | sed 's/.*value="//; s/"$//'; }
reports() { attribute muster-replica-db | grep "$1"; }
sql() { setpriv --reuid=postgres /usr/lib/postgresql/*/bin/psql -XAt -p $PORT -c "$1" postgres 2>&1; }
holds() { [ "$(sql "$1")" = t ]; }
failures() { say "failed actions $1: $(crm_mon --output-as=xml | grep -c '<failure ')"; }
volume() { # prints a device with a new file system
    truncate --size=2G "/root/$1.img"
    mkfs.ext4 -q "/root/$1.img"
    losetup --find --show "/root/$1.img"
}

# On a busy host, the guest needs seconds to start a program.
extend_timeouts() (
    cd /usr/lib/muster/app || exit
    agent=muster_agent/postgresql
    set -- muster_common/process.py $agent/server.py $agent/settings/trial.py \
        $agent/restore/copies.py $agent/restore/data_steps.py
    sed -i -E 's/^( +timeout=timeout),$/\1 and timeout + 600,/; s/connect_timeout=[0-9]+/&00/
        s/^(_TIMEOUT|_PICKUP, _SWITCH) = /&15 * /; s/watch\(work, 0.1,/watch(work, 2,/' "$@"
    python3 -S -m compileall -qf "$@"
)

start_cluster() {
    modprobe loop
    systemd-tmpfiles --create
    echo '127.0.0.1 localhost guest s3.region.test bucket.s3.region.test' >/etc/hosts
    head -c 256 /dev/urandom >/etc/pacemaker/authkey
    echo AWS_CA_BUNDLE=/etc/ssl/certs/s3.pem >>/etc/default/pacemaker
    cat >/etc/corosync/corosync.conf <<END
totem {
    version: 2
    cluster_name: guest
    cluster_uuid: 0123456789abcdef0123456789abcdef
    token: 60000
}
nodelist {
    node {
        name: guest
        nodeid: 1
        ring0_addr: 127.0.0.1
    }
}
quorum {
    provider: corosync_votequorum
}
END
    systemctl start pacemaker
    await cibadmin --modify --allow-create --scope configuration --xml-text "<configuration><crm_config>
        <cluster_property_set id='cib-bootstrap-options'>
        $(pairs property stonith-enabled=false cluster-name=guest)</cluster_property_set></crm_config>
        <op_defaults><meta_attributes id='op'>$(pairs op timeout=900s)</meta_attributes></op_defaults>
        </configuration>"
    await test -s /run/muster-supervisor/report.json
    for each in pacemaker muster-supervisor muster-watch; do unit $each; done
    systemctl stop muster-supervisor muster-watch # the first would take a slow guest for a hung one
    systemctl stop muster-imds-guard # without the supervisor, it would not admit postgres
    denials "for the cluster's start"
}

start_aws() {
    ip address add 169.254.169.254/32 dev lo
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout /root/s3.key \
        -subj /CN=s3 -addext subjectAltName=DNS:s3.region.test,DNS:bucket.s3.region.test \
        -out /etc/ssl/certs/s3.pem
    systemd-run --unit=aws python3 -S /root/guest/aws.py /etc/ssl/certs/s3.pem /root/s3.key
    await nc -z localhost 443
}

# As muster-data-volume does, which needs NVMe and EC2.
mount_data_volume() {
    mkdir -p ${DB%/*}
    mount "$(volume data)" ${DB%/*}
    restorecon ${DB%/*}
    label ${DB%/*}
}

create_database_without_restorecon() {
    chmod -x /sbin/setfiles
    create "<clone id='db-clone'><meta_attributes id='meta'>$(pairs meta promotable=true notify=true)
        </meta_attributes>$(primitive db muster:postgresql "
        <op id='db-primary' name='monitor' interval='45s' role='Promoted'/>
        <op id='db-standby' name='monitor' interval='11s' role='Unpromoted'/>" \
        min_copies=1 secret_id=none archive=s3://bucket/db)</clone>"
    await reports initdb
    say "report without restorecon: $(reports .)"
    label $DB
    set_meta db-clone target-role Stopped
    idle
    denials "without restorecon"
    rm -r $DB
    chmod +x /sbin/setfiles
}

# A new database commits and archives only once it has had a standby.
allow_commits() {
    cibadmin --modify --xml-text "$(cibadmin --query --xpath "//nvpair[@name='muster-replication-db']" |
        sed 's/true/false/')"
}

create_database() {
    set_meta db-clone target-role Promoted
    await test -e $RUN/promoted
    label $DB $DB/data $DB/data/global/pg_control $RUN/postgresql.conf /run/postgresql
    domain postgres "$(head -1 $DB/data/postmaster.pid)"
    allow_commits
    say "row: $(sql 'CREATE TABLE kept AS SELECT 1')"
    rm -f $RUN/maintained # the backup job has had nothing to do so far
    await test -s $RUN/maintained
    say "problem of the backup: $(grep -s . $RUN/problem)"
    say "the server has archived: $(sql 'SELECT archived_count > 0 FROM pg_stat_archiver')"
    say "backups: $(setpriv --reuid=postgres pgbackrest --config=$RUN/pgbackrest.conf \
        --log-level-console=info info | grep -c 'full backup:')"
    try "server's log" journalctl --quiet --identifier=postgresql --grep='ready to accept'
    say "score of a backend: $(sql "SELECT trim(pg_read_file('/proc/self/oom_score_adj'), E'\n')")"
    say "copies of the record: $(find /var/lib/muster-supervisor/records -name '*.xml' | wc -l)"
    denials "for the database"
}

rows() { say "rows $1: $(sql 'SELECT count(*) FROM restored')"; }
restore_beside() { # NAME OPTION...
    copy=$1; shift
    try "restore $copy" muster data restore --beside "$@"
    domain "of the copy $copy" "$(head -1 $DB/beside/data/postmaster.pid)"
    (export PGHOST=$DB/beside/data PORT=9898; rows "$copy")
    try "cleanup $copy" muster data cleanup --yes
}

# This script is a service with pipes of its own, like Systems Manager's agent.
restore_database() {
    domain "of the restore's caller" $$
    # The server measures that with COPY TO PROGRAM.
    say "room for undo: $(muster data restore --dry-run --json | grep -c 'also have room')"
    install --directory --owner=postgres --mode=700 $DB/space
    sql "CREATE TABLESPACE space LOCATION '$DB/space'"
    sql 'CREATE TABLE restored TABLESPACE space AS SELECT 1'
    moment=$(sql 'SELECT now()')
    sql 'INSERT INTO restored VALUES (2)'
    try "restore" muster data restore --time "$moment" --yes
    rows "after the restore"
    label $DB/data/global/pg_control
    try "undo" muster data undo --yes
    rows "after undo"
    denials "for the restores"
}

restore_beside_primary() {
    try "snapshot" muster data snapshot
    moment=$(sql 'SELECT now()')
    sql 'INSERT INTO restored VALUES (3)'
    restore_beside "beside the primary" --time "$moment"
    denials "beside the primary"
}

change_setting() {
    # shellcheck disable=SC2016
    try "initdb in a scratch directory without a label" in_cluster sh -c 'folder=$(mktemp -dp /var/tmp)
        chown postgres $folder; setpriv --reuid=postgres /usr/lib/postgresql/*/bin/initdb -N $folder'
    denials "in that directory"
    set_option settings work_mem=5MB
    await holds "SELECT current_setting('work_mem') = '5MB'"
    say "work_mem: $(sql 'SHOW work_mem')"
    denials "for a setting"
}

demote_and_promote() {
    set_meta db-clone target-role Unpromoted
    await holds 'SELECT pg_is_in_recovery()'
    set_meta db-clone target-role Promoted
    await test -e $RUN/promoted
    say "rows after demote and promote: $(sql 'SELECT count(*) FROM kept')"
    failures "of the database"
    denials "for demote and promote"
}

stop_database() {
    set_meta db-clone target-role Stopped
    idle
    say "processes after the stop: $(pgrep --count --uid postgres)"
    crm_resource --cleanup
}

change_port() {
    stop_database
    PORT=5544
    set_option port $PORT
    set_meta db-clone target-role Promoted
    await test -s $RUN/failure
    say "failure on an unlabelled port: $(cat $RUN/failure)"
    denials "for an unlabelled port"
    stop_database
    semanage port --add --type postgresql_port_t --proto tcp $PORT
    set_meta db-clone target-role Promoted
    await test -e $RUN/promoted
    say "rows on a labelled port: $(sql 'SELECT count(*) FROM kept')"
    denials "for a labelled port"
}

copy_to_other_directory() {
    sql 'DROP TABLE restored'
    sql 'DROP TABLESPACE space' # a standby on the same node could not have it
    semanage fcontext --add --type postgresql_db_t '/srv/pg(/.*)?'
    try "standby" in_cluster /usr/bin/python3 -IS /root/guest/standby.py $PORT /srv/pg/copy
    await holds "SELECT state = 'streaming' FROM pg_stat_replication"
    say "standby: $(sql 'SELECT state FROM pg_stat_replication')"
    label /srv/pg/copy/data/global/pg_control
    domain standby "$(head -1 /srv/pg/copy/data/postmaster.pid)"
    systemctl stop 'muster-postgresql-copy-*'
    denials "for the standby"
}

run_service() {
    systemctl stop aws
    store=/mnt/muster/files device=$(volume shared)
    echo served >/var/www/html/page
    bind() { # ID DIRECTORY
        primitive "$1-copy" muster:data '' store=$store directory="$2" users=web
        primitive "$1" heartbeat:Filesystem '' device="$store$2" directory="$2" fstype=none \
            options=bind force_unmount=safe fast_stop=no
    }
    create "<group id='site'>$(
        primitive disk muster:data '' device="$device"
        primitive store heartbeat:Filesystem '' device="$device" directory=$store fstype=none
        bind www /var/www
        bind absent /var/lib/mysql
        primitive web muster:service "<op id='web-monitor' name='monitor' interval='10s'/>" \
            unit=nginx health=http://localhost/page health_timeout=60
    )</group>"
    idle
    unit nginx
    label $store/var/www/html/page $store/var/lib/mysql /run/systemd/system/nginx.service.d/50-muster.conf
    say "page: $(curl --silent http://localhost/page) from $(findmnt --noheadings --output=TARGET /var/www)"
    failures "of the service"
    killed=$(systemctl show --value --property=MainPID nginx)
    systemctl kill --signal=KILL nginx
    await sh -c "! kill -0 $killed && curl --fail http://localhost/page"
    say "page after a crash: $(curl --silent http://localhost/page)"
    idle
    set_meta site target-role Stopped
    idle
    say "service after the stop: $(systemctl is-active nginx), $(grep -c "$device" /proc/mounts) mounts"
    denials "for the service"
}
