/** What a release makes of the mistaken `Ledger`. Tests load it with the last release without the seal. */
import * as StateMachineTest from "@effect-raft/testing/StateMachineTest"
import { Effect, Logger } from "effect"
import { Ledger } from "./raftNode/Ledger.ts"

const calls = [
  ["Set", { name: "ann", amount: 10 }],
  ["Set", { name: "bob", amount: -50 }],
  ["AddInPlace", { name: "ann", amount: 5 }],
  ["AddInPlace", { name: "cay", amount: 1 }],
  ["AddInPlace", { name: "ann", amount: 5 }]
] as const

export const subject = {
  machine: Ledger.layer.machine,
  commands: calls.map(([tag, payload]) => Ledger.encodeCommand(tag, payload)),
  queries: [{ tag: "Show", payload: {} }]
}

export const record = () => Effect.runPromise(Effect.provide(StateMachineTest.record(subject), Logger.layer([])))
