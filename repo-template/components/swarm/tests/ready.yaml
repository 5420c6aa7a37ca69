name: a ready manager lists all managers, also one that is down, without Docker's client
given:
  programs:
    systemctl: echo active
    docker: "false"
    openssl: printf '    organizationName = a\n    commonName       = two\n'
    curl: |
      echo '[{"ID":"two","Version":{},"Spec":{"Labels":{"ID":"x"}},"Status":{"State":"ready"},"ManagerStatus":{"Leader":true,"Reachability":"reachable","Addr":"10.0.0.2:2377"}},'
      echo '{"ID":"one","Version":{},"Status":{"State":"down"},"ManagerStatus":{"Reachability":"unreachable","Addr":"10.0.0.1:2377"}}]'
expect:
  - state: in id=a members=10.0.0.1,10.0.0.2
