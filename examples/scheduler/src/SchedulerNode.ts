/** The Raft node and its policy. `server.ts` provides it with files and TCP, and the tests run it in memory. */
import { RaftNode } from "@effect-raft/node"
import { Predicate } from "effect"
import type { Replicated } from "effect-raft"
import { Scheduler } from "./Scheduler.ts"

/** The name that a caller's certificate must have for a request. Any request that is not listed is refused. */
const requiredName = ({ name, payload }: Replicated.Use): unknown => {
  switch (name) {
    case "example/Scheduler.Submit":
    case "example/Scheduler.IsFinished":
      return "submitter"
    case "example/Scheduler.Join":
    case "example/Scheduler.Finish":
    case "example/Scheduler.Leave":
    case "example/Scheduler.Assignments":
      return Predicate.hasProperty(payload, "agent") && payload.agent
    case "example/Scheduler.alive.renew":
      return Predicate.hasProperty(payload, "key") && payload.key
    default:
      return undefined
  }
}

const allows: Replicated.Allowed = (use) => use.caller?.names.some((name) => name === requiredName(use)) === true

export const layer = RaftNode.serve([Scheduler.layer], { allows })
