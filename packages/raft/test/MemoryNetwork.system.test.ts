/** The conformance suite for transports, which runs in real time. */
import * as TransportTest from "@effect-raft/testing/TransportTest"
import { Effect } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import { Transport } from "effect-raft/Transport"

TransportTest.suite(
  "MemoryNetwork",
  Effect.sync(() => {
    const network = MemoryNetwork.make()
    return (node) => Effect.succeed({ transport: Transport.of({ join: network.join }), address: node })
  })
)

TransportTest.suite(
  "a network of the first version, without the optional features added since,",
  Effect.sync(() => {
    const network = MemoryNetwork.make()
    const join: Transport["Service"]["join"] = ({ attributes, cluster, incarnation, node }, receive) =>
      Effect.map(
        network.join({ attributes, cluster, incarnation, node }, (envelope, sender) => receive(envelope, sender)),
        ({ peers, send, setMembers }) => ({ peers, send, setMembers })
      )
    return (node) => Effect.succeed({ transport: Transport.of({ join }), address: node })
  })
)
