/** Severity of a finding. `bad` means that an operator must act now. */
export type Level = 'ok' | 'info' | 'warn' | 'bad';
