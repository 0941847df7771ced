#!/bin/sh
# container.sh POD_DIRECTORY IMAGE NODE HOSTNAME USER [VOLUME PATH]… -- COMMAND…
# Runs as the first process of new mount, PID and UTS namespaces, builds the root directory, and becomes COMMAND.
set -e
pod=$1 image=$2 node=$3 user=$5 root=$1/root
mkdir -p "$root"
mount -t tmpfs -o mode=755 root "$root"
echo "$4" > /proc/sys/kernel/hostname
shift 5
cd "$root"
mkdir -p usr etc proc dev tmp app opt/node home/node
chmod 1777 tmp
chown "$user:$user" home/node
for each in bin sbin lib lib64; do ln -s usr/$each $each; done
for each in null zero urandom; do touch dev/$each; mount --bind /dev/$each dev/$each; done
touch opt/node/node
mount --bind -o ro "$node" opt/node/node
# The machine's /usr may have no npm.
printf '#!/bin/sh\nPATH=/app/node_modules/.bin:$PATH exec "$@"\n' > opt/node/npx
chmod 755 opt/node/npx
mount --bind -o ro /usr usr
mount --bind -o ro "$pod/etc" etc
mount --bind -o ro "$image/app" app
mount -t proc proc proc
while [ "$1" != -- ]; do mkdir -p ".$2"; mount --bind "$1" ".$2"; shift 2; done
shift
exec unshare --root="$root" --wd=/app setpriv --reuid="$user" --regid="$user" --clear-groups --no-new-privs "$@"
