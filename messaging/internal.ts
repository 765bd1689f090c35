/**
 * Exports that are not meant for users. Released programs may import them, so every name and its declaration must stay,
 * and the compiler option `stripInternal` must remain off.
 */

/** @internal */
export { type ForeignConnection, type ForeignMessage, parseJson } from './clients/api/client.js';
/** @internal */
export {
  decideEndpoints,
  type EndpointDecision,
  type EndpointRule,
  endpointFileName,
  modelFileName,
  type RouterAgentConfig,
  realClock,
  runRouterAgent,
} from './clients/router/index.js';
/** @internal */
export { asRequestError } from './nats/connection.js';
/** @internal */
export {
  connectNats,
  type Msg,
  type NatsConnection,
  NatsEvents,
  natsHeaders,
  type Service,
  type Subscription,
} from './nats/legacy-v2-connection.js';
/** @internal */
export { type Incident, incidentsOf, inSeconds, isOutage, writesDuring } from './rules/history/incidents.js';
/** @internal */
export {
  type HistoryQuery,
  historyPages,
  incidentKinds,
  isWithoutHistory,
  readHistory,
  readIncidents,
  withoutHistory,
} from './rules/history/read.js';
/** @internal */
export {
  type CompareOptions,
  compareModels,
  type HashGroup,
  type ModelComparison,
  minorityOf,
} from './rules/model/comparison.js';
/** @internal */
export {
  isMoreUpToDate,
  type KeptByRecovery,
  keptByRecovery,
  type RecoveryView,
  type Survivor,
  viewOfRecovery,
} from './rules/operations/recovery.js';
/** @internal */
export { type ApplyState, applyStateOf, hasReached, rolloutText } from './rules/rollout/reports.js';
/** @internal */
export { softwareVersion } from './version.js';
/** @internal */
export { errorCodes, errorTable, isErrorCode, toQuorateError, validate, type WireError } from './wire/errors.js';
/** @internal */
export {
  type FeatureGate,
  featureGateNames,
  featureGates,
  isFeatureGate,
  understandsGate,
} from './wire/feature-gates.js';
/** @internal */
export { eventKeyOf, type HistoryKind, historyKindOf, historyKinds } from './wire/history-kinds.js';
/** @internal */
export {
  identifierPattern,
  identifierSchema,
  isIdentifier,
  newRequestId,
  nodeIdSchema,
  nthRequestId,
  requestIdSchema,
  reservedNodeIds,
  toIdentifier,
} from './wire/identifiers.js';
/** @internal */
export { configOf } from './wire/kinds/config.js';
/** @internal */
export {
  attributesOf,
  type PolicySide,
  policySides,
  type Selection,
  type Semantic,
  selectionOf,
  selects,
} from './wire/kinds/selection.js';
/** @internal */
export { byKindAndId, canonicalJson, EntityHash, entitiesSha256, hashedText } from './wire/model/entity-hash.js';
/** @internal */
export {
  comparable,
  formatPosition,
  type IndexType,
  indexTypeSchema,
  isSamePosition,
  type PositionRelation,
  parsePosition,
  positionSchema,
  relate,
  relateTimelines,
  type Timeline,
  timelineSchema,
} from './wire/position.js';
/** @internal */
export {
  agreeVersion,
  messageVersionSchema,
  protocolMaxVariable,
  protocolVersion,
  spokenVersions,
  supportedVersions,
  type VersionRange,
  versionRangeSchema,
} from './wire/protocol.js';
/** @internal */
export {
  decodeConfChange,
  decodeRaftMessage,
  encodeConfChange,
  encodeRaftMessage,
  type RaftEnvelope,
  type RaftMessageKind,
  type RaftWireMessage,
  raftLayouts,
  raftMessagesNeed,
  type UnsupportedRaftMessage,
  type WireConfChange,
  type WireEntry,
  type WireOutcome,
} from './wire/raft-codec.js';
/** @internal */
export {
  type ApiBatchAnswer,
  type ApiBatchResult,
  type ApiParsedParams,
  type ApiRequest,
  type ApiResponse,
  apiBatchSchema,
  apiRequestSchema,
  apiResponseSchema,
  apiVerbs,
  batchRequestsMax,
  isBatched,
  logLevelSchema,
  type SnapshotView,
  sinceOf,
  snapshotViewSchema,
  stagedStateSchema,
  takesLong,
  uploadChunkBytesMax,
} from './wire/schemas/api.js';
/** @internal */
export {
  type ChangeCount,
  type Content,
  changeCountSchema,
  changeNameSchema,
  contentSchema,
  type PastChange,
  pastChangeSchema,
  type UndoObstacle,
  type UndoPlan,
  type UndoStep,
  undoObstacleSchema,
  undoPlanSchema,
  undoStepSchema,
} from './wire/schemas/changes.js';
/** @internal */
export { wireErrorSchema } from './wire/schemas/error.js';
/** @internal */
export {
  type AlertEvent,
  alertEventSchema,
  type ClusterEvent,
  clusterEventSchema,
  clusterEventTypes,
  type EntityChangeEvent,
  entityChangeEventSchema,
  eventSchema,
  eventSubjectType,
  type QuorateEvent,
  type RouterEvent,
  routerEventSchema,
} from './wire/schemas/events.js';
/** @internal */
export { type HistoryPage, historyPageSchema, historyParamsSchema } from './wire/schemas/history.js';
/** @internal */
export {
  documentFields,
  entityDraftSchema,
  entityIdSchema,
  entityKindSchema,
  entityNameSchema,
  entityPatchSchema,
  entitySchema,
  entityTypeOfKind,
  type ModelChange,
  modelChangeSchema,
  type SpecFieldType,
  specFields,
} from './wire/schemas/model.js';
/** @internal */
export {
  type Beginning,
  type Finding,
  findingSchema,
  type Impact,
  impactSchema,
  isAsked,
  isDangerous,
  isKnown,
  isResumable,
  type KeyParameters,
  type KeyReport,
  keyParametersSchema,
  keyReportSchema,
  keyReportSentenceMax,
  type Operation,
  type OperationParameters,
  type OperationPlan,
  type OperationView,
  operationParametersSchema,
  operationPlanSchema,
  operationSchema,
  operationViewSchema,
  originSchema,
  type ParametersView,
  revokeStepName,
  type StepRecord,
  sha256Schema,
  stepRecordSchema,
  type WorkflowName,
  type WorkflowParameters,
  workflowParametersSchema,
} from './wire/schemas/operations.js';
/** @internal */
export {
  type Applied,
  appliedSchema,
  type Rejection,
  type Rejections,
  type ReportSummary,
  type Rollout,
  reasonCharactersMax,
  rejectionSchema,
  rejectionsReportedMax,
  rejectionsSchema,
  rolloutListedMax,
  rolloutParamsSchema,
  rolloutSchema,
} from './wire/schemas/rollout.js';
/** @internal */
export {
  addressesMax,
  controllersMax,
  type EntityDifference,
  endpointListSchema,
  endpointSchema,
  entityDifferenceSchema,
  type Heartbeat,
  type HelloReply,
  type HelloRequest,
  heartbeatSchema,
  helloReplySchema,
  helloRequestSchema,
  type Keepalive,
  keepaliveSchema,
  type ModelReport,
  type ModelSum,
  modelReportSchema,
  modelSumSchema,
  type RouterAlert,
  type RouterDirect,
  type RouterView,
  routerAlertReplySchema,
  routerAlertSchema,
  routerDirectSchema,
  routerViewSchema,
  type SyncReply,
  type SyncRequest,
  syncReplySchema,
  syncRequestSchema,
} from './wire/schemas/router.js';
/** @internal */
export {
  type Alarm,
  alarmSchema,
  type BackupStatus,
  backupStatusSchema,
  type ConfigurationView,
  configurationSchema,
  type Held,
  heldSchema,
  type Member,
  memberSchema,
  type NodeState,
  type NodeStatus,
  nodeStateSchema,
  nodeStatusSchema,
  type ProgressView,
  progressSchema,
  type RaftRole,
  raftRoleSchema,
  type SilentMember,
  silentMemberSchema,
} from './wire/schemas/status.js';
/** @internal */
export {
  anyControllerQueue,
  isOwnInbox,
  isServiceInbox,
  type Lane,
  lanes,
  type Role,
  type RouterVerb,
  roles,
  routerVerbs,
  type Subjects,
  subjectPatternsOf,
  subjectRest,
  subjectsOf,
  subjectToken,
} from './wire/subjects.js';
