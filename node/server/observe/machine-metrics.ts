/** Metrics of the disk, backups, and resources of the process. */
import { byLabel, counter, gauge, type MetricTable, of, one } from './metric.js';

export const storageMetrics: MetricTable = {
  quorate_storage_size_bytes: gauge(
    'Size of each database, including its write-ahead log: raft (log and hard state) or model',
    of(({ status }) =>
      status.storage === null
        ? null
        : byLabel('database', { raft: status.storage.raftBytes, model: status.storage.modelBytes }),
    ),
    ['database'],
  ),
  quorate_contents_bytes: gauge(
    'Size of the stored files of configs, uncompressed; the limit is 1 GiB',
    of(({ status }) => status.storage?.contentBytes ?? null),
  ),
  quorate_storage_free_bytes: gauge(
    'Free space on the file system of the data directory',
    ({ freeBytes }) => freeBytes,
  ),
  quorate_model_entities: gauge(
    'Number of entities in the model',
    of(({ status }) => (status.storage === null ? null : byLabel('kind', status.storage.entities))),
    ['kind'],
  ),
  quorate_backup_last_success_timestamp_seconds: gauge(
    'Start time of the last scheduled backup that was verified, or 0 if there is none yet',
    of(({ status }) => (status.backup === null ? null : (status.backup.last?.at ?? 0) / 1_000)),
  ),
  quorate_backup_interval_seconds: gauge(
    'Interval between scheduled backups',
    of(({ status }) => (status.backup === null ? null : status.backup.everyMs / 1_000)),
  ),
  quorate_backup_last_size_bytes: gauge(
    'Size of the last scheduled backup',
    of(({ status }) => status.backup?.last?.sizeBytes ?? null),
  ),
  quorate_backup_failed: gauge(
    'Whether the last scheduled backup failed',
    of(({ status }) => (status.backup === null ? null : one(status.backup.failure !== null))),
  ),
};

export const processMetrics: MetricTable = {
  quorate_event_loop_busy_seconds_total: counter(
    'Total time for which the event loop was busy; a rate near 1 means that the controller is saturated',
    ({ runtime }) => runtime.loopBusySeconds,
  ),
  quorate_log_lines_dropped_total: counter(
    'Number of log lines that could not be written',
    of(({ status }) => status.counters['logLinesDropped'] ?? 0),
  ),
  process_cpu_seconds_total: counter('Processor time of the process', ({ runtime }) => runtime.cpuSeconds),
  process_resident_memory_bytes: gauge('Resident memory of the process', ({ runtime }) => runtime.residentBytes),
  process_heap_bytes: gauge('Used size of the JavaScript heap', ({ runtime }) => runtime.heapUsedBytes),
  process_open_fds: gauge('Number of open files and sockets (Linux only)', ({ runtime }) => runtime.openFiles),
  process_start_time_seconds: gauge(
    'Start time of the process, in seconds since 1970',
    ({ runtime }) => runtime.startedAtSeconds,
  ),
};
