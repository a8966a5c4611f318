#!/bin/bash
# Give the guest enforced AppArmor profiles for Mosquitto and MySQL, and ~/conflict a drill that the first one breaks.
# Like the official image, this Mosquitto keeps its configuration where the host's profile does not let it read.
set -euo pipefail
for program in mosquitto mysqld; do
    printf 'profile %s /usr/sbin/%s flags=(attach_disconnected) {\n /{bin,usr,etc}/** mrix,\n}\n' "$program" "$program" |
        sudo tee "/etc/apparmor.d/usr.sbin.$program"
done
sudo apparmor_parser --replace /etc/apparmor.d/usr.sbin.{mosquitto,mysqld}

mkdir -p ~/conflict/image/{bin,mosquitto,usr/sbin}
cd ~/conflict
cp /bin/busybox image/bin
echo 'listener 1883' > image/mosquitto/mosquitto.conf
printf '#!/bin/busybox sh\nexec /bin/busybox cat /mosquitto/mosquitto.conf\n' > image/usr/sbin/mosquitto
chmod +x image/usr/sbin/mosquitto
tar --create --directory=image . | docker import --change='CMD ["/usr/sbin/mosquitto"]' - local/mosquitto:1
echo '{version: "3.8", services: {broker: {image: "local/mosquitto:1"}}}' > compose.yaml
sed '/^probes:/,$d' "$(dirname "$0")/drill/drill.yaml" > drill.yaml
