$TTL 600
@       A 192.0.2.20
printer CNAME @
$ORIGIN floor2
desk    A 192.0.2.21
