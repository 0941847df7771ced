/** The arguments and flags that the service commands share. */
import * as Argument from "effect/cli/Argument"
import * as Flag from "effect/cli/Flag"
import { toggle } from "../flags/toggle.ts"

export const service = Argument.String("service").pipe(
  Argument.withDescription("ID of the service, as listed by `effect-raft services`")
)

export const showsRedacted = toggle("show-secrets", "Include Redacted values and the stores' encoded payloads")

export const member = (defaultMember: string) =>
  Flag.String("from").pipe(
    Flag.withMetavar("ID"),
    Flag.withDescription(`Node to read from (default: ${defaultMember})`),
    Flag.optional
  )

export const exitCodes = "Exit codes: 0 success, 1 failure, 2 rejected or not found."
