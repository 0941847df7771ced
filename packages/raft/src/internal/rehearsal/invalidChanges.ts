/** Finds out why a change of the state fails a check of its schema at feature level 5. */
import { tryOr } from "../primitives/resourceErrors.ts"
import type { HostedService } from "../service/definition/hostedService.ts"
import * as DryRun from "../service/seal/dryRun.ts"

interface Invalid {
  /** `InvalidRows` means that the checked part was invalid before the change too. */
  readonly cause: "InvalidRows" | "InvalidState"
  readonly reason: string
}

const check = (service: HostedService, before: unknown, after: unknown): string | undefined =>
  tryOr(() => DryRun.normalize(service, before, after).invalid, undefined)

/** Checks the changed parts, as a node below feature level 5 does for its warning. */
export const inChange = (service: HostedService, before: unknown, after: unknown): Invalid | undefined => {
  const reason = check(service, before, after)
  if (reason === undefined) return undefined
  // The reverse change checks the earlier values of the same parts.
  return { cause: check(service, after, before) === undefined ? "InvalidState" : "InvalidRows", reason }
}
