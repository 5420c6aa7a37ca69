name: an empty machine in the place of a server is forgotten before it joins
given:
  machines: { vps1: "in members=vps1,vps2,vps3", vps2: "in members=vps1,vps2,vps3", vps3: none }
expect: [{ steps: [vps1 forgets vps3, vps3 joins] }]
