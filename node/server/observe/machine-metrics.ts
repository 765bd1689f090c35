/** Metrics of the disk, backups, and resources of the process. */
import { byLabel, type MetricTable, of, one } from './metric.js';

export const storageMetrics: MetricTable = {
  quorate_storage_size_bytes: {
    type: 'gauge',
    labels: ['database'],
    help: 'Size of each database, including its write-ahead log: raft (log and hard state) or model',
    read: of(({ status }) =>
      status.storage === null
        ? null
        : byLabel('database', { raft: status.storage.raftBytes, model: status.storage.modelBytes }),
    ),
  },
  quorate_storage_free_bytes: {
    type: 'gauge',
    help: 'Free space on the file system of the data directory',
    read: ({ freeBytes }) => freeBytes,
  },
  quorate_model_entities: {
    type: 'gauge',
    labels: ['kind'],
    help: 'Number of entities in the model',
    read: of(({ status }) => (status.storage === null ? null : byLabel('kind', status.storage.entities))),
  },
  quorate_backup_last_success_timestamp_seconds: {
    type: 'gauge',
    help: 'Start time of the last scheduled backup that was verified, or 0 if there is none yet',
    read: of(({ status }) => (status.backup === null ? null : (status.backup.last?.at ?? 0) / 1_000)),
  },
  quorate_backup_interval_seconds: {
    type: 'gauge',
    help: 'Interval between scheduled backups',
    read: of(({ status }) => (status.backup === null ? null : status.backup.everyMs / 1_000)),
  },
  quorate_backup_last_size_bytes: {
    type: 'gauge',
    help: 'Size of the last scheduled backup',
    read: of(({ status }) => status.backup?.last?.sizeBytes ?? null),
  },
  quorate_backup_failed: {
    type: 'gauge',
    help: 'Whether the last scheduled backup failed',
    read: of(({ status }) => (status.backup === null ? null : one(status.backup.failure !== null))),
  },
};

export const processMetrics: MetricTable = {
  quorate_event_loop_busy_seconds_total: {
    type: 'counter',
    help: 'Total time for which the event loop was busy; a rate near 1 means that the controller is saturated',
    read: ({ runtime }) => runtime.loopBusySeconds,
  },
  quorate_log_lines_dropped_total: {
    type: 'counter',
    help: 'Number of log lines that could not be written',
    read: of(({ status }) => status.counters['logLinesDropped'] ?? 0),
  },
  process_cpu_seconds_total: {
    type: 'counter',
    help: 'Processor time of the process',
    read: ({ runtime }) => runtime.cpuSeconds,
  },
  process_resident_memory_bytes: {
    type: 'gauge',
    help: 'Resident memory of the process',
    read: ({ runtime }) => runtime.residentBytes,
  },
  process_heap_bytes: {
    type: 'gauge',
    help: 'Used size of the JavaScript heap',
    read: ({ runtime }) => runtime.heapUsedBytes,
  },
  process_open_fds: {
    type: 'gauge',
    help: 'Number of open files and sockets (Linux only)',
    read: ({ runtime }) => runtime.openFiles,
  },
  process_start_time_seconds: {
    type: 'gauge',
    help: 'Start time of the process, in seconds since 1970',
    read: ({ runtime }) => runtime.startedAtSeconds,
  },
};
