name: an empty machine loses its former brick before it gets a new one
given:
  machines: { vps1: none, vps2: "in id=a members=vps1,vps2,vps3", vps3: "in id=a members=vps1,vps2,vps3" }
expect: [{ steps: [vps2 forgets vps1, vps1 joins] }]
