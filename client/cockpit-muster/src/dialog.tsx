/** Asks before an action, shows its progress, and says how it ended. */

import {
  Alert,
  Button,
  Form,
  FormGroup,
  FormSelect,
  FormSelectOption,
  Modal,
  ModalBody,
  ModalFooter,
  ModalHeader,
} from "@patternfly/react-core";
import { useState } from "react";
import type { Action } from "./actions";
import { Refusal } from "./daemon";
import { printable } from "./documents";
import { Refused, Sentence } from "./parts";

const _ = cockpit.gettext;

export function ActionDialog({ action, close }: { action: Action; close: () => void }) {
  const [state, setState] = useState<"asks" | "runs" | "done" | "refused">("asks");
  const [output, setOutput] = useState("");
  const [refusal, setRefusal] = useState<Refusal>();
  const [choice, setChoice] = useState(action.choose?.values[0] ?? "");

  const begin = async () => {
    setState("runs");
    try {
      await action.run((text) => setOutput((before) => before + printable(text)), choice);
      setState("done");
    } catch (error) {
      setRefusal(Refusal.of(error));
      setState("refused");
    }
  };

  // It is a question only until it is answered.
  const title = state === "asks" ? action.title : action.title.replace(/[?？]$/, "");
  return (
    <Modal isOpen onClose={close} variant="medium" aria-labelledby="action-title">
      <ModalHeader
        title={title}
        labelId="action-title"
        {...(action.danger ? { titleIconVariant: "warning" as const } : {})}
      />
      <ModalBody tabIndex={0} aria-label={title} className="muster-dialog">
        {(state === "asks" || state === "runs") &&
          action.explains.map((line) => (
            <p key={line}>
              <Sentence text={line} />
            </p>
          ))}
        {state === "asks" && action.choose && (
          <Form className="muster-choice">
            <FormGroup label={action.choose.label} fieldId="action-choice">
              <FormSelect
                id="action-choice"
                value={choice}
                onChange={(_event, value) => setChoice(value)}
              >
                {action.choose.values.map((value) => (
                  <FormSelectOption key={value} value={value} label={value} />
                ))}
              </FormSelect>
            </FormGroup>
          </Form>
        )}
        {state === "asks" && (
          <p className="muster-faint">
            {_("On the command line:")} <code>{action.typed}</code>
          </p>
        )}
        <div aria-live="polite">
          {output && <pre className="muster-output">{output}</pre>}
          {state === "done" && <Alert isInline variant="success" title={_("Done")} />}
          {refusal && <Refused refusal={refusal} />}
        </div>
      </ModalBody>
      <ModalFooter>
        {(state === "asks" || state === "runs") && (
          <Button
            variant={action.danger ? "danger" : "primary"}
            isLoading={state === "runs"}
            isDisabled={state === "runs"}
            onClick={begin}
          >
            {state === "runs" ? _("Working") : action.label}
          </Button>
        )}
        <Button variant={state === "asks" ? "link" : "secondary"} onClick={close}>
          {state === "asks" ? _("Cancel") : _("Close")}
        </Button>
        {state === "runs" && (
          <span className="muster-faint">{_("The operation continues if you close this dialog.")}</span>
        )}
      </ModalFooter>
    </Modal>
  );
}
