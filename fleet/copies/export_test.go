package copies

import "github.com/edgecache/edgecache/internal/model/ask"

var ErrTooMany = errTooMany

func QuestionFrame(q ask.Question) []byte {
	return appendQuestion(appendTimes([]byte{kindQuestions}, 0), &question{1, q})
}

func (p *Parent) Hear(n ask.News) { p.hear(n) }
