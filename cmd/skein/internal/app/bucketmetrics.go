package app

import (
	"github.com/prometheus/client_golang/prometheus"

	"skein/consensus"
)

var (
	localBytesDesc = prometheus.NewDesc("skein_store_local_bytes", "Size of the replicas' segments on the disk.", nil, nil)
	coldBytesDesc  = prometheus.NewDesc("skein_store_cold_bytes", "Size of the replicas' segments in the bucket.", nil, nil)

	bucketRequestsDesc = prometheus.NewDesc("skein_bucket_requests_total", "Requests to the bucket of cold rows.", nil, nil)
	bucketFailuresDesc = prometheus.NewDesc("skein_bucket_failed_requests_total", "Requests to the bucket that have failed.", nil, nil)
	bucketFailingDesc  = prometheus.NewDesc("skein_bucket_failing", "1 from a failed request until the bucket answers again, otherwise 0.", nil, nil)
	bucketReadDesc     = prometheus.NewDesc("skein_bucket_read_bytes_total", "Bytes that were fetched from the bucket.", nil, nil)
	bucketUploadsDesc  = prometheus.NewDesc("skein_bucket_uploads_total", "Objects that were uploaded to the bucket.", nil, nil)
	bucketUploadedDesc = prometheus.NewDesc("skein_bucket_uploaded_bytes_total", "Bytes that were uploaded to the bucket.", nil, nil)
	diskCacheDesc      = prometheus.NewDesc("skein_bucket_cache_requests_total", "Requests for pages of the disk cache, by result.", []string{"result"}, nil)
	diskCacheBytesDesc = prometheus.NewDesc("skein_bucket_cache_bytes", "Size of the disk cache of cold pages.", nil, nil)
	coolingFailedDesc  = prometheus.NewDesc("skein_bucket_cooling_failed_tablets", "Replicas whose last step of cooling has failed.", nil, nil)
)

// bucketCollector reads a worker's figures of cold rows at each scrape. Without a bucket, all but the local bytes are 0.
type bucketCollector struct{ node *consensus.Node }

// Describe implements prometheus.Collector.
func (bucketCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		localBytesDesc, coldBytesDesc, bucketRequestsDesc, bucketFailuresDesc, bucketFailingDesc, bucketReadDesc, bucketUploadsDesc,
		bucketUploadedDesc, diskCacheDesc, diskCacheBytesDesc, coolingFailedDesc,
	} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c bucketCollector) Collect(out chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, value uint64) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(value))
	}
	counter := func(d *prometheus.Desc, value uint64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(value), labels...)
	}
	var local, cold, stuck, failing uint64
	for _, replica := range c.node.Host().Tablets() {
		if t, ok := c.node.Host().Tablet(replica.Tablet); ok {
			local, cold = local+t.LocalBytes(), cold+t.ColdBytes()
			if t.CoolingFailure() != nil {
				stuck++
			}
		}
	}
	gauge(localBytesDesc, local)
	gauge(coldBytesDesc, cold)
	gauge(coolingFailedDesc, stuck)
	u := c.node.BucketUsage()
	if u.Failure != nil {
		failing = 1
	}
	gauge(bucketFailingDesc, failing)
	counter(bucketRequestsDesc, u.Requests)
	counter(bucketFailuresDesc, u.FailedRequests)
	counter(bucketReadDesc, u.ReadBytes)
	counter(bucketUploadsDesc, u.Uploads)
	counter(bucketUploadedDesc, u.UploadedBytes)
	counter(diskCacheDesc, u.CacheHits, "hit")
	counter(diskCacheDesc, u.CacheMisses, "miss")
	gauge(diskCacheBytesDesc, uint64(u.CacheBytes))
}
