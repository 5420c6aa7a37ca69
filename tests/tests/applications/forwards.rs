//! Clients outside reach a stack's ports through forwards, on its node and on another.

use anyhow::{Result, ensure};
use windlass_tests::applications::Platform;

const FILE: &str = "stacks/post/compose.yaml";

/// A client of port `$2/$3` at `$1`, which prints the answer.
const CLIENT: &str = "import socket, sys
client = socket.socket(type=socket.SOCK_DGRAM if sys.argv[3] == 'udp' else socket.SOCK_STREAM)
client.settimeout(3)
client.connect((sys.argv[1], int(sys.argv[2])))
client.send(b'hello')
print(client.recv(99).decode().replace(client.getsockname()[0], 'the client'))";

const POST: &str = "x-node: vps1
services:
  smtp:
    image: REGISTRY/shop:1
    command: /usr/bin/python3 /server.py
    ports: ['25:25', '9022:26', '9023:27', '4000:25/udp', '9040:26/udp']
    volumes: ['./server.py:/server.py:ro', 'spool:/srv']
volumes:
  spool:
";

const SERVER: &str = "import socketserver, threading
def stream(connection, client, _):
    connection.sendall(f'from {client[0]}'.encode())
    connection.recv(99)
def datagram(request, client, _):
    request[1].sendto(f'from {client[0]}'.encode(), client)
for port in 25, 26, 27:
    for server in socketserver.UDPServer(('', port), datagram), socketserver.ThreadingTCPServer(('', port), stream):
        threading.Thread(target=server.serve_forever).start()
threading.Event().wait()
";

fn answer(platform: &Platform, node: &str, port: &str) -> Result<String> {
    let address = platform.lab.node(node).ip().to_string();
    let mut client = platform.lab.run_in_net("python3");
    let output = client
        .args(["-c", CLIENT, &address])
        .args(port.split('/'))
        .output()?;
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}

#[test]
#[ignore = "lab: needs root"]
fn forwards_lead_to_a_stack_under_the_same_port_or_another() -> Result<()> {
    let platform = Platform::new(&["vps1", "vps2"], &[], &["nat"])?;
    let cluster = &platform.cluster;
    platform.rolled_out("Set up the nodes")?;
    platform.until("both nodes are in the swarm", || {
        let script = "[ $(docker node ls | grep -c Ready) = 2 ]";
        platform.lab.node("vps1").sh(script).is_ok()
    })?;
    platform.push_shop(&["1"])?;
    cluster.write(FILE, &POST.replace("REGISTRY", &platform.registry()))?;
    cluster.write("stacks/post/server.py", SERVER)?;
    for (name, listen, port) in [
        ("same", "[25, 4000/udp]", ""),
        ("tcp", "2200", ", port: 9022"),
        ("udp", "4001/udp", ", port: 9040"),
    ] {
        let forward =
            format!("listen: {listen}\non: {{ role: edge }}\nto: {{ stack: post{port} }}\n");
        cluster.write(&format!("forwards/{name}.yaml"), &forward)?;
    }
    platform.rolled_out("Open the post office")?;
    platform.until("port 25 sees the client's address", || {
        answer(&platform, "vps1", "25/tcp").is_ok_and(|text| text == "from the client")
    })?;
    let mut wrong = Vec::new();
    for node in ["vps1", "vps2"] {
        for port in [
            "25/tcp", "2200/tcp", "4000/udp", "4001/udp", "9022/tcp", "9023/tcp",
        ] {
            let (text, is_closed) = (answer(&platform, node, port)?, port.starts_with('9'));
            println!("{port} of {node}: {text}");
            if text.is_empty() != is_closed {
                wrong.push((node, port));
            }
        }
    }
    cluster.write(
        FILE,
        &POST
            .replace("REGISTRY", &platform.registry())
            .replace("spool", "mail"),
    )?;
    cluster.commit("Rename the volume")?;
    cluster
        .says(&["plan"])?
        .names(&["9023/tcp is closed", "name: post_spool"]);
    ensure!(wrong.is_empty(), "{wrong:?}");
    Ok(())
}
