import * as SqlOperator from "@effect-raft/sql/SqlOperator"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { plan } from "../../../src/internal/console/script.ts"

const add = (value: string) => `INSERT INTO t VALUES (${value});\n`
const trigger = "CREATE TRIGGER up AFTER INSERT ON t BEGIN\n  DELETE FROM u;\n"

it.effect.each([
  { script: `BEGIN;\n${add("'Ada'")}${add("'O'Brien'")}COMMIT;`, message: "line 3: the quote ' is never closed" },
  { script: `BEGIN;\n${add("'O'Brien'")}${add("'Ada'")}${add("'Bob'")}COMMIT;`, message: "line 2: the quote '" },
  { script: `BEGIN;\n${add("'Ada")}${add("'Bob'")}COMMIT;`, message: "line 2: the quote '" },
  { script: `${add("1")}${add("'a\nb', x'00',\n'O'Brien'")}`, message: "line 4: the quote '" },
  { script: `\ufeff.mode csv\r\n-- it's\r\nSELECT "a;\r\n`, message: "line 3: the quote \"" },
  { script: "BEGIN;\nSELECT `a;\nCOMMIT;", message: "line 2: the quote `" },
  { script: "BEGIN;\nSELECT [a;\nCOMMIT;", message: "line 2: the quote [" },
  { script: `BEGIN;\n${add("1")}/* a */ -- /*\n/* b\nCOMMIT;`, message: "line 4: the comment /* is never closed" },
  { script: `BEGIN;\n${trigger}COMMIT;`, message: "line 2: CREATE TRIGGER has no END" },
  { script: "BEGIN;\nDELETE FROM t\nCOMMIT;", message: "line 2: the statement has no semicolon" },
  { script: `BEGIN;\n${add("'O''Brien'")}`, message: "line 1: BEGIN has no COMMIT" }
])(
  "a script is rejected with its cause: $message",
  ({ message, script }) =>
    Effect.map(Effect.flip(plan(script, SqlOperator)), ({ sentence }) => assert.include(sentence, message))
)

it.effect.each([
  "SELECT ''''",
  "SELECT 1 -- it's",
  "SELECT 1; /* it's",
  "SELECT 1;\n.schema it's",
  "SELECT 1;\n.quit\nit's",
  `${trigger}END`,
  `${trigger}END;`
])(
  "a script is accepted if it is %j",
  (script) => Effect.map(plan(script, SqlOperator), (steps) => assert.isNotEmpty(steps))
)
