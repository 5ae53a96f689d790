// The parts of the host's cockpit.js that this page uses (cockpit-project.org/guide, "API").

interface CockpitError {
  readonly problem?: string | null;
  readonly message: string;
  readonly status?: number;
  readonly exit_status?: number | null;
}

/** A promise whose failure has two values: the error, and what was received until then. */
interface CockpitRequest {
  then(done: (data: string) => void, failed: (error: CockpitError, data?: string) => void): unknown;
  stream(take: (data: string) => void): CockpitRequest;
  close(problem?: string): void;
}

interface CockpitHttp {
  request(options: {
    method: string;
    path: string;
    body: string;
    params?: Record<string, string>;
  }): CockpitRequest;
  close(problem?: string): void;
}

interface CockpitPermission {
  readonly allowed: boolean | null;
  addEventListener(name: "changed", listener: () => void): void;
}

declare const cockpit: {
  readonly language: string;
  gettext(text: string): string;
  format(template: string, ...values: (string | number)[]): string;
  message(error: CockpitError): string;
  http(options: { unix: string; superuser?: "try" | "require" }): CockpitHttp;
  spawn(words: string[], options: { superuser?: "try" | "require"; err?: "message" }): CockpitRequest;
  permission(options: { admin: true }): CockpitPermission;
};

declare module "*.css";
