/** The counter's node. `main.ts` and the tests provide it with different storages, transports and settings. */
import { RaftNode } from "@effect-raft/node"
import { Counter } from "./Counter.ts"

export const layer = RaftNode.serve([Counter.layer])
