/** Messages for unreachable nodes, with hints on which flag or environment variable to set. */
import type { Unreachable } from "effect-raft/RaftError"
import * as Effect from "effect/Effect"
import { Failure } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as Table from "../terminal/table.ts"
import type { Cluster } from "./connect.ts"

const hints: { readonly [Reason in Unreachable["reason"]]?: string } = {
  Secret: "Set RAFT_TCP_SECRET to the nodes' value " +
    "(with `Program.Network`, pass it to that transport). Whitespace and quotes are part of a secret",
  Certificate: "Check RAFT_TCP_TLS_CERTIFICATE, RAFT_TCP_TLS_KEY and RAFT_TCP_TLS_CA",
  Version: "Upgrade the node or this CLI, whichever is older",
  Cluster: "Set the cluster name with --cluster",
  Name: "Specify the node ID, as in --nodes n1=HOST:PORT, or only the address. To use names, set RAFT_PEERS"
}

/** Matches the random client ID under which this process connects. */
const clientId = /\boperator-[a-z0-9]+\b/g

/** The reason why a node is unreachable, with a hint if there is one. */
export const explain = ({ detail, reason }: Unreachable): string => {
  const hint = hints[reason]
  return `${detail.replaceAll(clientId, "this command")}${hint === undefined ? "" : `. ${hint}`}`
}

/**
 * Like `explain`, for a node whose ID and address the user passed to a command such as `add`. Only the hint for a wrong
 * node ID differs.
 */
export const atAddress = (error: Unreachable): string =>
  error.reason === "Name"
    ? `${error.detail.replaceAll(clientId, "this command")}: use the ID of the node at that address`
    : explain(error)

/** Formats one line per node. */
export const list = (errors: Iterable<Unreachable>): string => {
  const reasons = new Map([...errors].map((each) => [each.node, explain(each)]))
  return Table.print([...reasons].sort(([one], [other]) => one < other ? -1 : 1)).join("\n")
}

/** Warns if the node is unreachable at its new address. */
export const warn = ({ probe }: Pick<Cluster, "probe">, id: string, address: string): Effect.Effect<void> =>
  Effect.flatMap(probe(id, address), (reason) =>
    reason === undefined
      ? Effect.void
      : Output.complain(`${id} is not yet reachable: ${atAddress(reason)}. Check that it is running at this address`))

/** The failure when no node responded. */
export const ofAll = (errors: Iterable<Unreachable>): Failure =>
  new Failure({ code: 1, sentence: `No node is reachable.\n${list(errors)}` })

export const messageOf = (error: Unreachable): string => `request to ${error.node} failed: ${explain(error)}`

/** The failure when a request to one node failed. */
export const of = (error: Unreachable): Failure => new Failure({ code: 1, sentence: messageOf(error) })
