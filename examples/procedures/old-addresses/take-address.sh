#!/bin/bash
# Give this machine the address of the one that it stands for: managers look for each other there and nowhere else.
# It has to send from that address too, or overlay networks carry nothing. Make both last in your network's settings.
set -euo pipefail
read -r subnet device < <(ip -oneline route show scope link src "$ADDRESS" | awk '{ print $1, $3 }')
ip address add "$OLD_ADDRESS/32" dev "$device"
ip route replace "$subnet" dev "$device" src "$OLD_ADDRESS"
