/** Imitates a queue's worker, so that trials and generated commands reach `onOutcome`. */
import * as Arr from "effect/Array"
import type { WorkerModel } from "../service/definition/registry.ts"
import type { Reply, Request } from "./exchange.ts"

const follow = (random: Request, reply: Reply | undefined): Request | undefined => {
  const runs = reply?.runs ?? []
  // `onOutcome` does not see a rejected run.
  const outcomes = random.reports.filter(({ _tag }) => _tag !== "Rejected")
  if (runs.length > 0 && outcomes.length === 0) return undefined
  const reports = Arr.zipWith(outcomes, runs, (report, { id, round }) => ({
    ...report._tag === "Failure" && report.delay !== null ? { ...report, delay: 0 } : report,
    id,
    round
  }))
  // Each reply lists all claims.
  const claims = { from: { id: 0, round: 0 }, limit: 4, concurrency: 4 }
  return { ...claims, token: 1, reports, isLast: false, suspects: { crashes: 2, turn: 0 } }
}

/** The casts are safe: the values have passed the command's schemas. */
export const workerModel: WorkerModel = {
  hasSuccess: (payload) => (payload as Request).reports.some(({ _tag }) => _tag === "Success"),
  follow: (payload, reply) => follow(payload as Request, reply as Reply | undefined)
}
