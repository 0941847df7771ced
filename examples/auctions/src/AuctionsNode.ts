/** The Raft node. `node.ts` provides it with files and TCP, and the tests run it in memory. */
import { RaftNode } from "@effect-raft/node"
import { Auctions } from "./service/Auctions.ts"

export const layer = RaftNode.serve([Auctions.layer])
