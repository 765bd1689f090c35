/** Metrics of the disk, backups, and resources of the process. */
import { byLabel, type Metric, of, one } from './metric.js';

export const storageMetrics: readonly Metric[] = [
  {
    name: 'quorate_storage_size_bytes',
    type: 'gauge',
    group: 'Storage and backups',
    labels: ['database'],
    help: 'Size of each database, including its write-ahead log: raft (log and hard state) or model',
    read: of(({ status }) =>
      status.storage === null
        ? null
        : byLabel('database', { raft: status.storage.raftBytes, model: status.storage.modelBytes }),
    ),
  },
  {
    name: 'quorate_storage_free_bytes',
    type: 'gauge',
    group: 'Storage and backups',
    help: 'Free space on the file system of the data directory',
    read: ({ freeBytes }) => freeBytes,
  },
  {
    name: 'quorate_model_entities',
    type: 'gauge',
    group: 'Storage and backups',
    labels: ['kind'],
    help: 'Number of entities in the model',
    read: of(({ status }) => (status.storage === null ? null : byLabel('kind', status.storage.entities))),
  },
  {
    name: 'quorate_backup_last_success_timestamp_seconds',
    type: 'gauge',
    group: 'Storage and backups',
    help: 'Start time of the last scheduled backup that was verified, or 0 if there is none yet',
    read: of(({ status }) => (status.backup === null ? null : (status.backup.last?.at ?? 0) / 1_000)),
  },
  {
    name: 'quorate_backup_interval_seconds',
    type: 'gauge',
    group: 'Storage and backups',
    help: 'Interval between scheduled backups',
    read: of(({ status }) => (status.backup === null ? null : status.backup.everyMs / 1_000)),
  },
  {
    name: 'quorate_backup_last_size_bytes',
    type: 'gauge',
    group: 'Storage and backups',
    help: 'Size of the last scheduled backup',
    read: of(({ status }) => status.backup?.last?.sizeBytes ?? null),
  },
  {
    name: 'quorate_backup_failed',
    type: 'gauge',
    group: 'Storage and backups',
    help: 'Whether the last scheduled backup failed',
    read: of(({ status }) => (status.backup === null ? null : one(status.backup.failure !== null))),
  },
];

export const processMetrics: readonly Metric[] = [
  {
    name: 'quorate_event_loop_busy_seconds_total',
    type: 'counter',
    group: 'Process',
    help: 'Total time for which the event loop was busy; a rate near 1 means that the controller is saturated',
    read: ({ runtime }) => runtime.loopBusySeconds,
  },
  {
    name: 'quorate_log_lines_dropped_total',
    type: 'counter',
    group: 'Process',
    help: 'Number of log lines that could not be written',
    read: of(({ status }) => status.counters['logLinesDropped'] ?? 0),
  },
  {
    name: 'process_cpu_seconds_total',
    type: 'counter',
    group: 'Process',
    help: 'Processor time of the process',
    read: ({ runtime }) => runtime.cpuSeconds,
  },
  {
    name: 'process_resident_memory_bytes',
    type: 'gauge',
    group: 'Process',
    help: 'Resident memory of the process',
    read: ({ runtime }) => runtime.residentBytes,
  },
  {
    name: 'process_heap_bytes',
    type: 'gauge',
    group: 'Process',
    help: 'Used size of the JavaScript heap',
    read: ({ runtime }) => runtime.heapUsedBytes,
  },
  {
    name: 'process_open_fds',
    type: 'gauge',
    group: 'Process',
    help: 'Number of open files and sockets (Linux only)',
    read: ({ runtime }) => runtime.openFiles,
  },
  {
    name: 'process_start_time_seconds',
    type: 'gauge',
    group: 'Process',
    help: 'Start time of the process, in seconds since 1970',
    read: ({ runtime }) => runtime.startedAtSeconds,
  },
];
