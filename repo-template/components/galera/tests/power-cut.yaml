name: after a power cut the newest comes first
given:
  machines: { vps1: out id=a position=8809, vps2: out id=a position=8812, vps3: out id=a position=8812 }
expect: [{ steps: [vps2 bootstraps, vps1 starts, vps3 starts] }]
