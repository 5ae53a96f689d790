#!/bin/sh
# Builds base.pp and names.cil in a copy of the policy's source, which is the current directory.
set -eu
export LC_ALL=C

build() { make --silent NAME=targeted TYPE=mcs UBAC=n UNK_PERMS=allow "$1"; }

# One module compiles much faster than 400.
sed -i 's/= module$/= base/' policy/modules.conf
# Red Hat's packaging adds this user, and the interfaces of container-selinux. Here they require a
# type that does not exist, so their callers' optional blocks are left out.
echo 'gen_user(unconfined_u, user, unconfined_r system_r, s0, s0 - mls_systemhigh, mcs_allcats)' \
    >>policy/users
build tmp/all_te_files.conf
grep -oP '^\s*\Kcontainer_\w+(?=\()' tmp/all_te_files.conf | sort -u |
    sed "s/.*/interface(\`&', \`gen_require(\`type absent_t;')')/" >>policy/modules/kernel/domain.if
rm tmp/all_interfaces.conf*
build base.conf
# checkmodule refuses overlapping transitions for a file name within one module, and CIL does not.
# Role transitions overlap too; only logins use them. A rule without effect takes the place of
# both, because a block must not be empty.
perl -i -ne 'next if /^\s*(#|$)/;
    my @rule = /^\s*type_transition\s+(\{.*?\}|\w+)\s+(\{.*?\}|\w+)\s*:\s*(\{.*\}|\w+)\s+(\w+)\s+(".*")\s*;/;
    print, next unless @rule or /^\s*role_transition/;
    print "dontaudit kernel_t self:process sigchld;\n";
    for $s ($rule[0] =~ /\w+/g) { for $t ($rule[1] =~ /\w+/g) { for $c ($rule[2] =~ /\w+/g) {
        print STDERR "(optional n", ++$n, " (typetransition $s $t $c $rule[4] $rule[3]))\n"
            unless $seen{"$s $t $c $rule[4]"}++ } } }' base.conf 2>names.cil
build base.pp
