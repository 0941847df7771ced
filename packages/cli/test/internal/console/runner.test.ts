import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { rejected } from "../../../../sql/src/internal/client/errors/errors.ts"
import { requestTooLarge } from "../../../../sql/src/internal/statements/protocol/messages.ts"
import { timedOut } from "../../../../sql/src/internal/statements/statementTimeout.ts"
import { describe } from "../../../src/internal/console/runner.ts"

// The console selects this advice by the member's text, so a rewording must not go unnoticed.
it.effect.each([
  { rejection: timedOut(5), ending: /changed nothing\. To allow more time, pass --timeout$/ },
  { rejection: requestTooLarge, ending: /use .effect-raft sql import.$/ }
])(
  "a member's rejection ends with the console's own advice: $ending",
  ({ ending, rejection }) =>
    Effect.map(Effect.flip(rejected(rejection)), (error) => assert.match(describe(error), ending))
)
