name: servers without a leader are started, and nobody begins a second cluster
given:
  machines: { vps1: out, vps2: out, vps3: silent }
expect: [{ steps: [vps1 starts, vps2 starts] }]
