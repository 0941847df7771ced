/** Says why nodes do not answer, and what to set on the command line or in the environment. */
import type { Unreachable } from "effect-raft/RaftError"
import * as Effect from "effect/Effect"
import { Failure } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as Table from "../terminal/table.ts"
import type { Cluster } from "./connect.ts"

const hints: { readonly [Reason in Unreachable["reason"]]?: string } = {
  Secret: "Set RAFT_TCP_clientSecret as the nodes have it, or RAFT_TCP_secret if they have no other",
  Certificate: "RAFT_TCP_tls_certificate, RAFT_TCP_tls_key and RAFT_TCP_tls_authority name the certificates",
  Version: "Upgrade the node first",
  Cluster: "Name the cluster with --cluster",
  Name: "Name the node as in --nodes n1=HOST:PORT"
}

/** Nodes know this process by a name that it has drawn. */
const ownName = /\boperator-[a-z0-9]+\b/g

/** Why the node does not answer. */
export const explain = ({ detail, reason }: Unreachable): string => {
  const hint = hints[reason]
  return `${detail.replaceAll(ownName, "this command")}${hint === undefined ? "" : `. ${hint}`}`
}

/** Why a member does not answer at its address. A node of another name there was added, or moved, by mistake. */
export const atAddress = (error: Unreachable): string =>
  error.reason === "Name"
    ? `${error.detail.replaceAll(ownName, "this command")}: use the name of the node that runs there`
    : explain(error)

/** One line for each node. */
export const list = (silent: Iterable<Unreachable>): string => {
  const reasons = new Map([...silent].map((each) => [each.node, explain(each)]))
  return Table.print([...reasons].sort(([one], [other]) => one < other ? -1 : 1)).join("\n")
}

/** Warns if the node does not answer at the address that the cluster now has. */
export const warn = ({ whySilent }: Pick<Cluster, "whySilent">, id: string, address: string): Effect.Effect<void> =>
  Effect.flatMap(whySilent(id, address), (reason) =>
    reason === undefined
      ? Effect.void
      : Output.complain(`${id} does not answer there yet: ${atAddress(reason)}. Does it run, and at this address?`))

/** No node has answered a question. */
export const ofAll = (silent: Iterable<Unreachable>): Failure =>
  new Failure({ code: 1, sentence: `No node answers.\n${list(silent)}` })

export const sentenceOf = (error: Unreachable): string => `${error.node} cannot be asked: ${explain(error)}`

/** The node that was asked has not answered. */
export const of = (error: Unreachable): Failure => new Failure({ code: 1, sentence: sentenceOf(error) })
